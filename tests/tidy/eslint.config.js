// Rules for the console and its test: those of ESLint that find mistakes.
const browser = [
  'document',
  'location',
  'sessionStorage',
  'innerWidth',
  'addEventListener',
  'scrollTo',
  'requestAnimationFrame',
  'cancelAnimationFrame',
  'Node',
  'Element',
  'PointerEvent',
  'MutationObserver',
  'fetch',
  'Headers',
  'AbortSignal',
  'TextDecoder',
  'TextEncoder',
  'setTimeout',
  'clearTimeout',
  'atob',
  'btoa',
  'performance',
  'console',
];
const node = ['process', 'URL'];

module.exports = [
  {
    files: ['**/*.js'],
    languageOptions: {
      ecmaVersion: 2023,
      sourceType: 'module',
      globals: Object.fromEntries([...browser, ...node].map((name) => [name, 'readonly'])),
    },
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      'no-undef': 'error',
      'no-unused-vars': 'error',
      'no-const-assign': 'error',
      'no-dupe-keys': 'error',
      'no-unreachable': 'error',
      'no-implicit-globals': 'error',
      'no-shadow': 'error',
      'no-use-before-define': ['error', { functions: false }],
      'no-eval': 'error',
      'no-self-compare': 'error',
      'no-unmodified-loop-condition': 'error',
      'array-callback-return': 'error',
      'valid-typeof': 'error',
      'no-restricted-properties': [
        'error',
        ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({
          property,
          message: 'text must stay text',
        })),
      ],
      eqeqeq: 'error',
      'prefer-const': 'error',
      'no-var': 'error',
    },
  },
];
