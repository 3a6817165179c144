// Search finds what kzfast does before what others did, and what it did before.
document.addEventListener('DOMContentLoaded', () => {
  if (window.Scorer) {
    Scorer.score = ([page, , , , score]) => (/^docs\/dev\/|^CHANGELOG/.test(page) ? score / 100 : score);
  }
});
