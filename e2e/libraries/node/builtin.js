import { connect } from '../page/connect.mjs';

connect(process.argv[2]);
