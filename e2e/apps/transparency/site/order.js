// A view that Vite puts into a chunk of its own.
import logo from './logo.svg';

export async function render() {
  const heading = document.querySelector('h1');
  heading.textContent = `Order ${location.pathname.split('/').pop()}`;
  const image = new Image();
  await new Promise((onload, onerror) => Object.assign(image, { onload, onerror, src: logo }));
  return { color: getComputedStyle(heading).color, width: image.naturalWidth };
}
